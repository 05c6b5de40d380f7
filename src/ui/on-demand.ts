import { useEffect, useState } from "preact/hooks";
import { t } from "./text.ts";

/**
 * Hook that loads a module on demand. Returns the module once it has loaded, and an error message,
 * which is empty unless loading failed.
 */
export function useModule<T>(load: () => Promise<T>): readonly [T | undefined, error: string] {
  const [module, setModule] = useState<T>();
  const [error, setError] = useState("");
  useEffect(() => {
    load().then(setModule, () => setError(t("moduleNotLoaded")));
  }, []);
  return [module, error];
}
