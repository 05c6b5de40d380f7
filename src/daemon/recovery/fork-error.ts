import { KvorumError } from "../../lib/util/errors.ts";
import type { Source } from "./sources/source.ts";

/** Thrown if sources of one epoch have different commands, as after a start from an old disk. */
export class ForkError extends KvorumError {
  override readonly name = "ForkError";
  readonly sides: readonly [readonly Source[], readonly Source[]];

  constructor(index: number, ...sides: ForkError["sides"]) {
    const [one, other] = sides.map((side) => side.map(({ name }) => name).join(", "));
    super(
      "conflict",
      `${one} and ${other} hold different writes at entry ${index}, so they cannot be combined`,
    );
    this.sides = sides;
  }
}
