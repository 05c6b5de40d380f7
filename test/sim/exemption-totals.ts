import type { SeedResult } from "./run-seed.ts";

/** Adds up how often each exemption applied in a series of seeds. */
export class ExemptionTotals {
  readonly #totals = new Map<string, number>();

  add({ exemptions = {} }: SeedResult): void {
    for (const [name, count] of Object.entries(exemptions))
      this.#totals.set(name, (this.#totals.get(name) ?? 0) + count);
  }

  print(): void {
    for (const [name, count] of this.#totals) console.log(`Excused ${count}: ${name}`);
  }
}
