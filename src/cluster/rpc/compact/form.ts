/**
 * Identifies the layout of all compact forms. Increment it when any of them changes. Two agents use
 * the forms only if their hellos have the same number, and otherwise send fields by name.
 */
export const COMPACT_FORMS_VERSION = 5;

/** The number that the previous release announces. An agent with a lower one is older. */
export const PREVIOUS_FORMS_VERSION = 4;

/** The fields of a value by position. */
export type Packed = readonly unknown[];

/** Makes every field of `T` mandatory, so that a decoder that omits one fails to compile. */
export type AllFields<T> = { readonly [K in keyof Required<T>]: T[K] | OnlyIfOptional<T, K> };

type OnlyIfOptional<T, K extends keyof T> = undefined extends T[K] ? undefined : never;
