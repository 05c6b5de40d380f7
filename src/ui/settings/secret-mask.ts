/** Matches the names of variables that usually hold a credential, and not the path of one. */
const SECRET_NAME =
  /(pass(word|wd|phrase)?|pwd|secret|token|key|credentials?|salt)(?![a-z])(?!.*_(file|path|dir)$)/i;
/** Matches the password in a URL, with the text before it. */
const URL_PASSWORD = /(:\/\/[^\s:/@]*:)([^\s/]+)(?=@)/g;
/** Matches `NAME=value`, which is the form of a variable and of many arguments. */
const ASSIGNMENT = /^([\w.-]+)=(.+)$/s;
const PLACEHOLDER = /‹hidden (\d+)›/g;

export const isSecretName = (name: string): boolean => SECRET_NAME.test(name);
export const hasPlaceholder = (text: string): boolean => text.search(PLACEHOLDER) !== -1;

/**
 * Replaces the passwords in specs with numbered placeholders, and restores them after an edit. A
 * placeholder can be moved or copied like the value that it stands for.
 */
export class SecretMask {
  readonly #values: string[] = [];

  hide<T>(spec: T): T {
    return mapStrings(spec, (text, key, parent) => {
      // A Kubernetes variable is an object with a name and a value.
      if (key === "Value" && isSecretName(String(parent["Name"]))) return this.#replace(text);
      const [, name = "", value = ""] = ASSIGNMENT.exec(text) ?? [];
      if (isSecretName(name)) return `${name}=${this.#replace(value)}`;
      return text.replace(URL_PASSWORD, (_url, start, password) => start + this.#replace(password));
    });
  }

  reveal<T>(spec: T): T {
    return mapStrings(spec, (text) =>
      text.replace(PLACEHOLDER, (placeholder, number) => this.#values[number - 1] ?? placeholder),
    );
  }

  #replace(value: string): string {
    if (!this.#values.includes(value)) this.#values.push(value);
    return `‹hidden ${this.#values.indexOf(value) + 1}›`;
  }
}

type Fields = Readonly<Record<string, unknown>>;

function mapStrings<T>(value: T, map: (text: string, key: string, parent: Fields) => string): T {
  return JSON.parse(JSON.stringify(value), function (this: Fields, key, member: unknown) {
    return typeof member === "string" ? map(member, key, this) : member;
  }) as T;
}
