import { createHmac, hkdfSync, timingSafeEqual } from "node:crypto";
import type { PoolKind } from "../../../cluster/gossip/index.ts";
import { type PresharedKey, PskContext } from "../../../lib/platform/index.ts";

const SECRET_BYTES = 32;
const ID_BYTES = 8;

/** The pre-shared TLS keys of the RPC port, which follow the gossip keys of both pools. */
export class PeerKeys {
  readonly #byPool = new Map<PoolKind, PskContext>();
  #accepted: PskContext | undefined;

  /** Replaces the keys of a pool. The first one is its primary key. */
  set(pool: PoolKind, gossipKeys: readonly Uint8Array[]): void {
    this.#byPool.set(pool, new PskContext(gossipKeys.map((key) => deriveKey(pool, key))));
    this.#accepted = new PskContext([...this.#byPool.values()].flatMap(({ keys }) => keys));
  }

  /** Returns the keys of a pool, or `undefined` if it has none. */
  get(pool: PoolKind): PskContext | undefined {
    return this.#byPool.get(pool);
  }

  /** The keys of all pools, or `undefined` if there are none. */
  get accepted(): PskContext | undefined {
    return this.#accepted;
  }

  has(pool: PoolKind, keyId: string | undefined): boolean {
    return this.get(pool)?.keys.some(({ id }) => id === keyId) === true;
  }

  /** Proves the pool's primary key for one TLS session. The proof is useless in any other. */
  prove(pool: PoolKind, channelBinding: Uint8Array): Uint8Array | undefined {
    const key = this.get(pool)?.keys[0];
    return key && computeProof(key, channelBinding);
  }

  /** Returns the ID of the pool's key from which a proof was made, if any. */
  verify(pool: PoolKind, channelBinding: Uint8Array, proof: Uint8Array): string | undefined {
    return this.get(pool)?.keys.find((key) => {
      const expected = computeProof(key, channelBinding);
      return expected.length === proof.length && timingSafeEqual(expected, proof);
    })?.id;
  }
}

function computeProof({ secret }: PresharedKey, channelBinding: Uint8Array): Buffer {
  return createHmac("sha256", secret).update("kvorum rpc proof").update(channelBinding).digest();
}

/** Derives a key with HKDF, so that TLS and gossip never use the same secret. */
function deriveKey(pool: PoolKind, gossipKey: Uint8Array): PresharedKey {
  const derive = (use: string, bytes: number): Buffer =>
    Buffer.from(hkdfSync("sha256", gossipKey, "", `kvorum rpc ${pool} ${use}`, bytes));
  return { id: derive("id", ID_BYTES).toString("hex"), secret: derive("secret", SECRET_BYTES) };
}
