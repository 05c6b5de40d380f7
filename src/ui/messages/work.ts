import type { LocalizedMessage } from "./text.ts";

/** Messages for logs, the terminal, and editing what is deployed. */
export const WORK_MESSAGES = {
  moduleNotLoaded: {
    en: "This part of the page failed to load. Reload the page.",
    ru: "Не удалось загрузить эту часть страницы. Обновите страницу.",
    zh: "页面的这一部分加载失败。请重新加载页面。",
  },

  everyTask: { en: "All tasks", ru: "Все задачи", zh: "所有任务" },
  selectedTask: { en: "Task", ru: "Задача", zh: "任务" },
  selectedContainer: { en: "Container", ru: "Контейнер", zh: "容器" },
  mainContainer: { en: "Main container", ru: "Основной контейнер", zh: "主容器" },
  taskHasFailed: { en: "failed", ru: "сбой", zh: "已失败" },
  taskHasEnded: { en: "ended", ru: "завершена", zh: "已结束" },
  previousRun: {
    en: "Before the last restart",
    ru: "До последнего перезапуска",
    zh: "上次重启之前",
  },
  searchLog: { en: "Search the log", ru: "Поиск в журнале", zh: "搜索日志" },
  stderrOnly: { en: "Only stderr", ru: "Только stderr", zh: "仅 stderr" },
  downloadLog: { en: "Download", ru: "Скачать", zh: "下载" },
  olderLines: { en: "Show older lines", ru: "Показать более ранние строки", zh: "显示更早的行" },
  downloadForOlder: {
    en: "Download the log to see older lines.",
    ru: "Чтобы увидеть более ранние строки, скачайте журнал.",
    zh: "如需查看更早的行，请下载日志。",
  },
  logMatches: {
    en: "Matching lines: {matches} of the last {lines}",
    ru: "Найдено строк: {matches} из последних {lines}",
    zh: "最近 {lines} 行中有 {matches} 行匹配",
  },
  logNodeMissing: {
    en: "Node {node} is down or does not respond, so the logs of its tasks are missing.",
    ru: "Узел {node} недоступен или не отвечает, поэтому журналов его задач здесь нет.",
    zh: "节点 {node} 已宕机或无响应，因此缺少其任务的日志。",
  },
  logIncomplete: {
    en: "The log of {name} is incomplete: {reason}",
    ru: "Журнал {name} неполон: {reason}",
    zh: "{name} 的日志不完整：{reason}",
  },
  logTruncated: {
    en: "Older lines are omitted. Use kvorum service logs to get all of them.",
    ru: "Более ранние строки пропущены. Полный журнал выводит kvorum service logs.",
    zh: "已省略更早的行。请使用 kvorum service logs 获取全部日志。",
  },
  logsRemoved: {
    en: "That task and its log have been removed. These are the logs of the remaining tasks.",
    ru: "Эта задача и её журнал удалены. Показаны журналы остальных задач.",
    zh: "该任务及其日志已被移除。以下是其余任务的日志。",
  },
  showingFailedTask: {
    en: "That task has not started yet. This is the log of the last task that failed.",
    ru: "Эта задача ещё не запущена. Показан журнал последней задачи, завершившейся сбоем.",
    zh: "该任务尚未启动。以下是最近一次失败任务的日志。",
  },

  summaryTab: { en: "Summary", ru: "Сводка", zh: "摘要" },
} as const satisfies Record<string, LocalizedMessage>;
