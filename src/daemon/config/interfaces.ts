/** Network interface flags, as reported by the operating system. */
interface InterfaceFlags {
  readonly up: boolean;
  readonly broadcast: boolean;
  readonly pointToPoint: boolean;
  readonly multicast: boolean;
}

/** One address of one network interface of this machine. */
export interface NetInterface {
  readonly name: string;
  /** The IP address, without a zone or prefix length. */
  readonly address: string;
  readonly family: 4 | 6;
  readonly prefixLength: number;
  readonly loopback: boolean;
  /** Whether the default route uses this interface. */
  readonly defaultRoute: boolean;
  /**
   * The interface flags, if the platform reports them. Otherwise the interface is assumed to be up,
   * and a non-loopback interface is also assumed to support broadcast and multicast.
   */
  readonly flags?: InterfaceFlags;
  /** The interface is up but has no link. */
  readonly noCarrier?: boolean;
}

/**
 * Lists this machine's addresses in the system's interface order. Tests substitute a fixed list.
 */
export type NetworkInterfaceLister = () => readonly NetInterface[];
