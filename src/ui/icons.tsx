const CIRCLE = "M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18z";

/** Outlines on a grid of 24 by 24 units. */
const ICON_PATHS = {
  overview: "M4 4h7v9H4zM15 4h5v5h-5zM15 13h5v7h-5zM4 17h7v3H4z",
  application: "M12 3l9 5-9 5-9-5zM3 12l9 5 9-5M3 16l9 5 9-5",
  service: "M12 3l8 4.5v9L12 21l-8-4.5v-9zM4 7.5l8 4.5 8-4.5M12 12v9",
  node: "M4 4h16v7H4zM4 13h16v7H4zM8 7.5h.01M8 16.5h.01",
  volume: "M5 6c0-4 14-4 14 0s-14 4-14 0v12c0 4 14 4 14 0V6M5 12c0 4 14 4 14 0",
  route: `${CIRCLE}M3 12h18M12 3c-5 5-5 13 0 18 5-5 5-13 0-18`,
  network: "M9 3h6v5H9zM3 16h6v5H3zM15 16h6v5h-6zM12 8v4M6 16v-4h12v4",
  secret: "M5 11h14v10H5zM8 11V7a4 4 0 0 1 8 0v4M12 15v2",
  file: "M6 3h8l5 5v13H6zM14 3v5h5M9.5 13h6M9.5 17h6",
  folder: "M3 5h6l2 3h10v11H3z",
  kubernetes: "M12 6a6 6 0 1 0 0 12 6 6 0 0 0 0-12zM12 2v20M3.5 7l17 10M20.5 7l-17 10",
  key: "M8 11a4.5 4.5 0 1 0 0 9 4.5 4.5 0 0 0 0-9zM11.5 12.5L20 4M16.5 7.5l3 3",
  cluster:
    "M12 3a2.5 2.5 0 1 0 .01 0zM5.5 15a2.5 2.5 0 1 0 .01 0zM18.5 15a2.5 2.5 0 1 0 .01 0zM10.5 8l-4 7M13.5 8l4 7M8 17.5h8",
  event: "M3 12h4l3-8 4 16 3-8h4",
  bell: "M4 17h16l-2-3v-4a6 6 0 0 0-12 0v4zM10 21h4",
  shield: "M12 3l8 3v6c0 4-3 7.5-8 9-5-1.5-8-5-8-9V6z",
  settings: "M4 7h9M17 7h3M4 17h3M11 17h9M15 5a2 2 0 1 0 .01 0zM9 15a2 2 0 1 0 .01 0z",
  search: "M10.5 4a6.5 6.5 0 1 0 .01 0zM15.5 15.5L20 20",
  menu: "M4 6h16M4 12h16M4 18h16",
  plus: "M12 5v14M5 12h14",
  passing: `${CIRCLE}M8 12.5l3 3 5-6`,
  warning: "M12 3.5L22 20H2zM12 10v4M12 17h.01",
  critical: `${CIRCLE}M9 9l6 6M15 9l-6 6`,
  none: `${CIRCLE}M8.5 12h7`,
} as const;

export type IconName = keyof typeof ICON_PATHS;

/** A decorative icon in the color of the surrounding text. */
export function Icon({ name }: { readonly name: IconName }) {
  return (
    <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
      <path d={ICON_PATHS[name]} />
    </svg>
  );
}

/** Three servers, two of which form a majority. */
const LOGO = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 32 32">
<rect width="32" height="32" rx="8" fill="#2f6bea"/>
<g stroke="#fff" stroke-width="2" fill="#fff"><path d="M10 16l12-7M10 16l12 7"/>
<circle cx="10" cy="16" r="3.5"/><circle cx="22" cy="9" r="3"/>
<circle cx="22" cy="23" r="3" fill="#2f6bea"/></g></svg>`;

export const LOGO_URL = `data:image/svg+xml,${encodeURIComponent(LOGO)}`;
