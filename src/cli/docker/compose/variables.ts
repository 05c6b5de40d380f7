import type { Environment } from "../../../api/client/index.ts";

/** Matches `$$`, `$NAME`, `${NAME}` and `${NAME:-default}`. Any other use of `$` is invalid. */
const VARIABLE = /\$(?:(\$)|([A-Za-z_]\w*)|\{([A-Za-z_]\w*)(?:(:?[-?+])([^}]*))?\}|)/g;

/**
 * Interpolates environment variables. The `-` operator supplies a default, `?` fails with a message
 * if the variable is unset, and `+` substitutes a value if it is set. With a colon, an empty
 * variable counts as unset. Throws an `Error` on invalid syntax or a missing required variable.
 */
export function interpolateVariables(text: string, env: Environment): string {
  return text.replace(
    VARIABLE,
    (
      whole,
      dollar?: string,
      plain?: string,
      name: string = plain ?? "",
      operator = "",
      operand = "",
    ) => {
      if (dollar !== undefined) return "$";
      if (name === "")
        throw new Error(
          `a variable is $NAME or \${NAME}, not ${JSON.stringify(text)}; a dollar sign is written $$`,
        );
      const value = env[name];
      const isSet = operator.startsWith(":")
        ? value !== undefined && value !== ""
        : value !== undefined;
      switch (operator.at(-1)) {
        case "-":
          return isSet ? (value ?? "") : interpolateVariables(operand, env);
        case "+":
          return isSet ? interpolateVariables(operand, env) : "";
        case "?":
          if (!isSet)
            throw new Error(
              `the variable ${name} is needed${operand === "" ? "" : `: ${operand}`}`,
            );
          return value ?? "";
        default:
          return whole === "" ? "" : (value ?? "");
      }
    },
  );
}
