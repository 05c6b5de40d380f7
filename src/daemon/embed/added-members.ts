declare global {
  /** A program selects the types of an earlier release by declaring `release: "0.6.0"` here. */
  interface KvorumTypes {}
}

/**
 * Selects `Earlier` if the program has asked for the types of 0.6.0. No type can both accept a test
 * double that lacks a member, as in 0.7.0, and satisfy a type that requires it, as in 0.6.0.
 */
export type ByRelease<Earlier, Current> = KvorumTypes extends { release: "0.6.0" }
  ? Earlier
  : Current;

/**
 * Methods that a released interface has gained. A test double of the earlier interface may omit
 * them, and a program can still call them without a check.
 *
 * TypeScript does not add `undefined` to a member that inherits its optionality, if the member's
 * type mentions `void`. That is the only purpose of the second alternative.
 */
export type AddedMethods<Methods> = {
  // biome-ignore lint/suspicious/noConfusingVoidType: see above
  [Name in keyof Partial<Methods>]: Methods[Name] | (Methods[Name] & void);
};
