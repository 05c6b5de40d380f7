import type { GossipService, PoolMember } from "./types.ts";

/**
 * Calls `listener` with the members that `select` converts, now and whenever one of them comes,
 * changes or goes. An event about any other member takes constant time.
 */
export function watchSelectedMembers<T>(
  pool: Pick<GossipService, "members" | "onMember">,
  select: (member: PoolMember) => T | undefined,
  listener: (selected: readonly T[]) => void,
): Disposable {
  const selected = new Map<string, T>();
  const update = (): void => {
    selected.clear();
    for (const member of pool.members()) {
      const value = select(member);
      if (value !== undefined) selected.set(member.name, value);
    }
    listener([...selected.values()]);
  };
  const subscription = pool.onMember(({ member }) => {
    if (selected.has(member.name) || select(member) !== undefined) update();
  });
  update();
  return subscription;
}
