import type { Environment } from "../../../api/client/index.ts";

/** `$$`, `$NAME`, `${NAME}`, `${NAME:-default}`; anything else behind a `$` is at fault. */
const VARIABLE = /\$(?:(\$)|([A-Za-z_]\w*)|\{([A-Za-z_]\w*)(?:(:?[-?+])([^}]*))?\}|)/g;

/**
 * A text with the values of its variables. With a colon an empty variable is as good as none: `-` gives another value in its place, `?` a message to fail with, and `+` a
 * value for one that is set. Throws an `Error` that says what is wrong.
 */
export function withVariables(text: string, env: Environment): string {
  return text.replace(VARIABLE, (whole, dollar?: string, plain?: string, name: string = plain ?? "", rule = "", other = "") => {
    if (dollar !== undefined) return "$";
    if (name === "") throw new Error(`a variable is $NAME or \${NAME}, not ${JSON.stringify(text)}; a dollar sign is written $$`);
    const value = env[name];
    const given = rule.startsWith(":") ? value !== undefined && value !== "" : value !== undefined;
    switch (rule.at(-1)) {
      case "-":
        return given ? (value ?? "") : withVariables(other, env);
      case "+":
        return given ? withVariables(other, env) : "";
      case "?":
        if (!given) throw new Error(`the variable ${name} is needed${other === "" ? "" : `: ${other}`}`);
        return value ?? "";
      default:
        return whole === "" ? "" : (value ?? "");
    }
  });
}
