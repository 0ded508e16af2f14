// The page about backups.
import {get} from "./api.js";
import {table} from "./table.js";
import {badge, button, bytes, card, count, el, heading, muted, navigate, notice, tiles, time} from "./ui.js";

const restoreCard = restore => card(["Last restore ", badge(restore.state)],
  el("p", {}, `${count(restore.partitions_done)} of ${count(restore.partitions)} partitions and ` +
              `${bytes(restore.bytes_done)} of ${bytes(restore.bytes)}, as of `, time(restore.point_time_ms)),
  notice("error", "error", restore.error), notice("warn", "omitted", restore.omitted),
  notice("warn", "warnings", restore.warnings));

export async function backups() {
  const found = await get("backups");
  const restore = found.restore && restoreCard(found.restore);
  if (!found.url) return [heading("Backups"), card(null, "Backups are off. Set archive.url on every broker to turn them on."), restore];
  const points = found.points.reverse();
  return [
    heading("Backups", button("Refresh", () => navigate(location.hash), "plain")),
    tiles([["Newest restore point (UTC)", points.length ? time(points[0].time_ms) : "none"],
           ["Partitions left to upload", count(found.partitions_to_upload)]]),
    card("Archive", el("p", {}, found.url, " ", muted(found.archive)),
         notice("error", "last attempt failed", found.error), notice("warn", "old partitions", found.old_partitions),
         notice("warn", "also needs", found.sources)),
    restore,
    card("Restore points", notice("error", "incomplete list", found.list_error), table([
      ["Number", point => point.number],
      ["Time (UTC)", point => time(point.time_ms)],
    ], points, "There is no restore point yet.")),
  ];
}
