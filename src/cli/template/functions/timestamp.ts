const MS_PER_DAY = 86_400_000;
export const RFC_3339_LAYOUT = "2006-01-02T15:04:05Z07:00";

/** The elements of Go's reference time. Of two that begin alike, the longer one comes first. */
const LAYOUT_ELEMENT =
  /January|Jan(?![a-z])|Monday|Mon(?![a-z])|2006|002|0[1-6]|15|_2(?!006)|[1-5]|PM|pm|[-Z]07(?::?00){0,2}|[.,](?:0+|9+)(?!\d)/g;

/** Formats a Unix time in milliseconds, in UTC, with a layout of Go's `time` package. */
export function formatTimestamp(timeMs: number, layout: string): string {
  if (layout === "unix") return String(Math.floor(timeMs / 1000));
  const elements = getElements(timeMs);
  const fraction = String(Math.floor(timeMs % 1000)).padStart(3, "0");
  return layout
    .replace(LAYOUT_ELEMENT, (element) => {
      const [mark = "", digit] = element;
      if (mark === "Z") return "Z";
      if (mark === "-") return element.replace("-07", "+00");
      if (mark !== "." && mark !== ",") return elements[element] ?? element;
      const digits = fraction.padEnd(element.length, "0").slice(0, element.length - 1);
      return digit === "0" ? mark + digits : (mark + digits).replace(/[.,]?0*$/, "");
    })
    .replaceAll("MST", "UTC");
}

function getElements(timeMs: number): Readonly<Record<string, string>> {
  const format = (options: Intl.DateTimeFormatOptions): string =>
    new Intl.DateTimeFormat("en-US", { ...options, timeZone: "UTC" }).format(timeMs);
  const pad = (value: number | string, width = 2): string => String(value).padStart(width, "0");
  const [month = "", day = "", year = ""] = format({}).split("/");
  const monthName = format({ month: "long" });
  const weekday = format({ weekday: "long" });
  const hour = Math.floor(timeMs / 3_600_000) % 24;
  const minute = Math.floor(timeMs / 60_000) % 60;
  const second = Math.floor(timeMs / 1000) % 60;
  // This count of leap days holds until 2100.
  const yearStartDay = 365 * (Number(year) - 1970) + Math.floor((Number(year) - 1969) / 4);
  return {
    "2006": year,
    "06": year.slice(2),
    January: monthName,
    Jan: monthName.slice(0, 3),
    "01": pad(month),
    "1": month,
    Monday: weekday,
    Mon: weekday.slice(0, 3),
    "002": pad(Math.floor(timeMs / MS_PER_DAY) - yearStartDay + 1, 3),
    "02": pad(day),
    _2: day.padStart(2),
    "2": day,
    "15": pad(hour),
    "03": pad(hour % 12 || 12),
    "3": String(hour % 12 || 12),
    "04": pad(minute),
    "4": String(minute),
    "05": pad(second),
    "5": String(second),
    PM: hour < 12 ? "AM" : "PM",
    pm: hour < 12 ? "am" : "pm",
  };
}
