export type Language = "en" | "ru" | "zh";
/** Plural forms by CLDR category. `other` is the fallback. */
export type PluralForms = { readonly [F in Intl.LDMLPluralRule]?: string } & {
  readonly other: string;
};
/** One message in each language. `{name}` is a placeholder. */
export type LocalizedMessage = { readonly [L in Language]: string | PluralForms };
