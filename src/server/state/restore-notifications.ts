import type { Steps } from "./steps.ts";
import type { StateTables } from "./tables/tables.ts";

/**
 * Copies the running cluster's notification state into a restored state, so that a restore neither
 * turns notifications off nor repeats them. Receivers and silences of the running cluster replace
 * those of the same name. The backup's notices are dropped, because they describe the past.
 */
export function* keepNotificationsOnRestore(current: StateTables, restored: StateTables): Steps {
  for (const { id } of restored.objects.rows.notices.valuesUnder("")) {
    restored.objects.remove("notices", id);
    yield 1;
  }
  for (const table of ["receivers", "silences", "notices"] as const) {
    for (const row of current.objects.rows[table].valuesUnder("")) {
      restored.objects.put(table, row);
      yield 1;
    }
  }
}
