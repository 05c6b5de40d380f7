/**
 * Methods that a test double may omit, and that a program can still call without a check.
 *
 * TypeScript does not add `undefined` to a member that inherits its optionality, if the member's
 * type mentions `void`. That is the only purpose of the second alternative.
 */
export type AddedMethods<Methods> = {
  // biome-ignore lint/suspicious/noConfusingVoidType: see above
  [Name in keyof Partial<Methods>]: Methods[Name] | (Methods[Name] & void);
};
