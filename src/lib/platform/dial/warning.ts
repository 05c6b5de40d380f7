/** Emits a process warning, for a program that uses the library and has no logger of ours. */
export function emitWarning(message: string): void {
  process.emitWarning(message, "KvorumWarning");
}
