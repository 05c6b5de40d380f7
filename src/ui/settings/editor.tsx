import { ErrorMessage } from "../components.tsx";
import { useModule } from "../on-demand.ts";

/** Shows and edits the settings of the named services, after loading the code for it. */
export function SettingsEditor({ services }: { readonly services: readonly string[] }) {
  const [module, error] = useModule(() => import("./panel.tsx"));
  if (module === undefined) return <ErrorMessage text={error} />;
  return <module.SettingsPanel services={services} />;
}
