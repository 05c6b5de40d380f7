import type { ServiceSpec } from "../../model/workload/index.ts";
import { t } from "../text.ts";
import { hasPlaceholder, isSecretName } from "./secret-mask.ts";
import { changeContainer, splitVariable } from "./specs.ts";

interface SpecFormProps {
  readonly spec: ServiceSpec;
  readonly onChange: (spec: ServiceSpec) => void;
}

/** Edits the image and the variables of a service, and leaves its other settings as they are. */
export function SpecForm({ spec, onChange }: SpecFormProps) {
  const { Image = "", Env = [] } = spec.TaskTemplate.ContainerSpec ?? {};
  const setVariables = (variables: readonly string[]): void =>
    onChange(changeContainer(spec, { Env: variables }));
  return (
    <fieldset class="card spec-form">
      <legend>{spec.Name}</legend>
      <label>
        {t("image")}
        <input
          required
          value={Image}
          onInput={(event) =>
            onChange(changeContainer(spec, { Image: event.currentTarget.value.trim() }))
          }
        />
      </label>
      <span>{t("specVariables")}</span>
      {Env.map((variable, at) => (
        <VariableRow
          key={at}
          variable={variable}
          onChange={(changed) => setVariables(Env.with(at, changed))}
          onRemove={() => setVariables(Env.toSpliced(at, 1))}
        />
      ))}
      <button type="button" onClick={() => setVariables([...Env, "="])}>
        {t("addVariable")}
      </button>
    </fieldset>
  );
}

interface VariableRowProps {
  readonly variable: string;
  readonly onChange: (variable: string) => void;
  readonly onRemove: () => void;
}

function VariableRow({ variable, onChange, onRemove }: VariableRowProps) {
  const [name, value] = splitVariable(variable);
  const field = {
    value,
    "aria-label": t("valueOfVariable", { name }),
    spellcheck: false,
    onInput: ({ currentTarget }: { readonly currentTarget: { readonly value: string } }) =>
      onChange(`${name}=${currentTarget.value}`),
  };
  const isTypedSecret = isSecretName(name) && !hasPlaceholder(value);
  return (
    <div class="variable">
      <input
        required
        value={name}
        aria-label={t("variableName")}
        spellcheck={false}
        onInput={({ currentTarget }) =>
          onChange(`${currentTarget.value.replaceAll("=", "")}=${value}`)
        }
      />
      {/* An input would drop the line breaks of a value. */}
      {value.includes("\n") ? (
        <textarea {...field} />
      ) : isTypedSecret ? (
        <input {...field} type="password" autocomplete="new-password" />
      ) : (
        <input
          {...field}
          type="text"
          onFocus={({ currentTarget }) => isSecretName(name) && currentTarget.select()}
        />
      )}
      <button type="button" aria-label={t("removeVariable", { name })} onClick={onRemove}>
        ✕
      </button>
    </div>
  );
}
