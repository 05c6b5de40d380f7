export type Language = "en" | "ru" | "zh";
/** Plural forms by CLDR category. `other` is the fallback. */
export type Plural = { readonly [F in Intl.LDMLPluralRule]?: string } & { readonly other: string };
/** One message in each language. `{name}` is a placeholder. */
export type Text = { readonly [L in Language]: string | Plural };
