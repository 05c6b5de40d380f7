import type { KvorumError } from "../../lib/util/errors.ts";
import type { WriteLabel } from "../../model/index.ts";
import type { RowGrowth } from "../state/index.ts";

/** What a purpose or a caller may hold, as a fraction of what the others leave of a reserve. */
const CALLER_SHARE_RATIO = 0.5;
/** How many reserved rows are measured again with each write. */
const ROWS_PER_SWEEP = 8;

/** A limit on some or all rows, as of the applied state. */
export interface SizeLimit {
  readonly id: string;
  /** The room for new data. It is negative above the limit. */
  readonly roomBytes: number;
  readonly reserveBytes: number;
  /** How far above the limit the reserve starts. */
  readonly reserveOffsetBytes?: number;
  /** Records a refused write, and returns the error for its caller. */
  refuse(): KvorumError;
}

/** The room that one part of a command needs. */
export interface Charge {
  readonly bytes: number;
  readonly label: WriteLabel;
  readonly limits: readonly SizeLimit[];
  readonly row?: RowGrowth;
}

/** A row that has grown in a reserve. */
interface ReservedRow {
  readonly row: RowGrowth;
  readonly accounts: readonly string[];
  /** The row's size before it first used the reserve. */
  readonly baseBytes: number;
  readonly heldBytes: number;
}

/** Room that is held until a proposal settles. */
export interface Reservation {
  release(): void;
}

/**
 * Decides whether writes fit their limits. It counts the writes in flight, and what each caller
 * holds of the reserves. Reserved rows are measured again in turn, so that a caller gets its share
 * back however they are deleted.
 */
export class QuotaLedger {
  /** The bytes in flight by limit ID, and the reserved bytes by account. */
  readonly #totals = new Map<string, number>();
  readonly #rows = new Map<string, ReservedRow>();
  #cursor = this.#rows.entries();
  readonly #listLimits: (row: RowGrowth) => readonly SizeLimit[];

  constructor(listLimits: (row: RowGrowth) => readonly SizeLimit[]) {
    this.#listLimits = listLimits;
  }

  getTotal(id: string): number {
    return this.#totals.get(id) ?? 0;
  }

  /** Holds room for all charges, or holds none and returns the limit that one of them exceeds. */
  reserve(charges: readonly Charge[]): Reservation | SizeLimit {
    const held: Reservation[] = [];
    const release = (): void => {
      for (const part of held) part.release();
    };
    for (const charge of charges) {
      if (charge.bytes <= 0) continue;
      const reached = charge.limits.filter(
        ({ id, roomBytes }) => this.getTotal(id) + charge.bytes > roomBytes,
      );
      const accounts = reached.length === 0 ? [] : listAccounts(charge.label);
      if (accounts.length > 0) this.sweep();
      const exceeded = reached.find(
        (limit) => charge.label.class === "data" || charge.bytes > this.#getShare(limit, accounts),
      );
      if (exceeded !== undefined) {
        release();
        return exceeded;
      }
      held.push(this.#hold(charge, accounts));
    }
    return { release };
  }

  /** Measures the next few reserved rows, and forgets those that no longer need a reserve. */
  sweep(): void {
    for (let left = Math.min(ROWS_PER_SWEEP, this.#rows.size); left > 0; left--) {
      // A row that stays moves to the end, so the cursor always has all rows ahead of it.
      const [id, entry] = this.#cursor.next().value as [string, ReservedRow];
      this.#forget(id);
      if (this.#listLimits(entry.row).some(({ roomBytes }) => roomBytes < 0))
        this.#track(id, entry);
    }
  }

  /** Forgets the reserved rows, which refer to the trees of one state. */
  forgetRows(): void {
    for (const id of this.#rows.keys()) this.#forget(id);
    this.#cursor = this.#rows.entries();
  }

  /** Returns the bytes a caller may add. Each account gets a share of the room its peers leave. */
  #getShare(limit: SizeLimit, accounts: readonly string[]): number {
    const { id, roomBytes, reserveBytes, reserveOffsetBytes = 0 } = limit;
    const excessBytes = this.getTotal(id) - roomBytes - reserveOffsetBytes;
    const usedBytes = Math.max(0, excessBytes);
    let freeBytes = reserveBytes - usedBytes;
    for (const account of accounts) {
      const heldBytes = Math.min(this.getTotal(account), usedBytes);
      freeBytes = (freeBytes + heldBytes) * CALLER_SHARE_RATIO - heldBytes;
    }
    return freeBytes + Math.max(0, -excessBytes);
  }

  #hold({ bytes, limits, row }: Charge, accounts: readonly string[]): Reservation {
    const ids = [...limits.map(({ id }) => id), ...accounts];
    this.#add(ids, bytes);
    if (row === undefined || accounts.length === 0)
      return { release: () => this.#add(ids, -bytes) };
    const oldBytes = row.tree.bytesAt(row.key);
    const release = (): void => {
      this.#add(ids, -bytes);
      if (row.tree.bytesAt(row.key) <= oldBytes) return;
      const id = `${row.table} ${row.key}`;
      const baseBytes = Math.min(this.#rows.get(id)?.baseBytes ?? oldBytes, oldBytes);
      this.#forget(id);
      this.#track(id, { row, accounts, baseBytes });
    };
    return { release };
  }

  #track(id: string, { row, accounts, baseBytes }: Omit<ReservedRow, "heldBytes">): void {
    const heldBytes = row.tree.bytesAt(row.key) - baseBytes;
    if (heldBytes <= 0) return;
    this.#rows.set(id, { row, accounts, baseBytes, heldBytes });
    this.#add(accounts, heldBytes);
  }

  #forget(id: string): void {
    const entry = this.#rows.get(id);
    if (entry !== undefined) this.#add(entry.accounts, -entry.heldBytes);
    this.#rows.delete(id);
  }

  #add(ids: readonly string[], bytes: number): void {
    for (const id of ids) {
      const total = this.getTotal(id) + bytes;
      if (total === 0) this.#totals.delete(id);
      else this.#totals.set(id, total);
    }
  }
}

/** Returns the accounts that a write is charged to, from its purpose down to its caller. */
function listAccounts({ caller }: WriteLabel): readonly string[] {
  return caller.map((_, at) => JSON.stringify(caller.slice(0, at + 1)));
}
