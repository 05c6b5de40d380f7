import type { LocalizedMessage } from "./text.ts";

/** Messages for the overview and for resource usage. */
export const OVERVIEW_MESSAGES = {
  overview: { en: "Overview", ru: "Обзор", zh: "概览" },
  problems: { en: "Problems", ru: "Проблемы", zh: "问题" },
  noProblems: { en: "No problems found", ru: "Проблем не обнаружено", zh: "未发现问题" },
  showMore: { en: "Show {n} more", ru: "Показать ещё {n}", zh: "再显示 {n} 项" },
  showFewer: { en: "Show fewer", ru: "Свернуть", zh: "收起" },
  lastLogLines: { en: "Last log lines", ru: "Последние строки журнала", zh: "最后的日志" },
  ago: { en: "{time} ago", ru: "{time} назад", zh: "{time}前" },
  limitOf: { en: "limit {value}", ru: "лимит {value}", zh: "上限 {value}" },
  exitedWith: { en: "exit code {code}", ru: "код выхода {code}", zh: "退出码 {code}" },
  readyOf: { en: "{ready} of {n} ready", ru: "готово {ready} из {n}", zh: "{ready} / {n} 就绪" },

  rollouts: { en: "Rollouts", ru: "Обновления", zh: "发布" },
  rolloutUpdating: { en: "Updating", ru: "Идёт обновление", zh: "正在更新" },
  rolloutAwaitsPromotion: { en: "Awaiting promotion", ru: "Ожидает подтверждения", zh: "等待推广" },
  updatedOf: {
    en: "{updated} of {n} updated",
    ru: "обновлено {updated} из {n}",
    zh: "已更新 {updated} / {n}",
  },

  quorum: { en: "Quorum", ru: "Кворум", zh: "法定人数" },
  voters: {
    en: { one: "{n} voter", other: "{n} voters" },
    ru: { one: "{n} сервер", few: "{n} сервера", other: "{n} серверов" },
    zh: "{n} 个投票者",
  },
  toleratesFailures: {
    en: { one: "Tolerates {n} failure", other: "Tolerates {n} failures" },
    ru: { one: "Выдержит {n} отказ", few: "Выдержит {n} отказа", other: "Выдержит {n} отказов" },
    zh: "可容忍 {n} 个故障",
  },
  toleratesNoFailure: {
    en: "No failure tolerance",
    ru: "Нет отказоустойчивости",
    zh: "无容错能力",
  },
  mayBeStale: { en: "Data may be stale", ru: "Данные могли устареть", zh: "数据可能已过时" },
  allNodesUp: { en: "All up", ru: "Все доступны", zh: "全部在线" },
  stateUnknown: { en: "State unknown", ru: "Состояние неизвестно", zh: "状态未知" },
  nodesDown: { en: "{n} down", ru: "недоступно: {n}", zh: "{n} 个宕机" },
  runningTasks: {
    en: { one: "{n} running task", other: "{n} running tasks" },
    ru: { one: "работает {n} задача", few: "работают {n} задачи", other: "работает {n} задач" },
    zh: "{n} 个任务运行中",
  },
  inCatalog: { en: "In the catalog", ru: "В каталоге", zh: "已在目录中注册" },

  nodeReady: { en: "Ready", ru: "Готов", zh: "就绪" },
  nodeDown: { en: "Down", ru: "Недоступен", zh: "宕机" },
  nodeDraining: { en: "Draining", ru: "Освобождается", zh: "排空中" },
  nodePaused: { en: "Paused", ru: "Приостановлен", zh: "已暂停" },
  noTasks: { en: "No tasks", ru: "Задач нет", zh: "没有任务" },
  filterTopology: {
    en: "Filter by node or service",
    ru: "Фильтр: узел или сервис",
    zh: "按节点或服务筛选",
  },
  sortBy: { en: "Sort by", ru: "Сортировка", zh: "排序方式" },
  previousPage: { en: "Previous", ru: "Назад", zh: "上一页" },
  nextPage: { en: "Next", ru: "Вперёд", zh: "下一页" },
  rangeOf: {
    en: "{from}–{to} of {n}",
    ru: "{from}–{to} из {n}",
    zh: "第 {from}–{to} 项，共 {n} 项",
  },

  usage: { en: "Resource usage", ru: "Использование ресурсов", zh: "资源使用量" },
  cpu: { en: "CPU", ru: "ЦП", zh: "CPU" },
  memory: { en: "Memory", ru: "Память", zh: "内存" },
  cpuUsage: { en: "CPU usage", ru: "Использование ЦП", zh: "CPU 使用量" },
  memoryUsage: { en: "Memory usage", ru: "Использование памяти", zh: "内存使用量" },
  cores: {
    en: { one: "{n} core", other: "{n} cores" },
    ru: { one: "{n} ядро", few: "{n} ядра", many: "{n} ядер", other: "{n} ядра" },
    zh: "{n} 核",
  },
  used: { en: "Used", ru: "Занято", zh: "已用" },
  reserved: { en: "Reserved", ru: "Резерв", zh: "预留" },
  ofCapacity: { en: "of {capacity}", ru: "всего {capacity}", zh: "共 {capacity}" },
  noData: { en: "No data", ru: "Нет данных", zh: "无数据" },
  peak: { en: "Peak {value}", ru: "Максимум {value}", zh: "峰值 {value}" },
  timeRange: { en: "Time range", ru: "Период", zh: "时间范围" },
} as const satisfies Record<string, LocalizedMessage>;
