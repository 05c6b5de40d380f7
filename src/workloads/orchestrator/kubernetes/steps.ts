/** Work that can be long. At each `yield`, the caller may let the event loop run. */
export type Steps<T = void> = Generator<void, T>;
