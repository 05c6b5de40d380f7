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
