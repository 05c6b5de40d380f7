import type { LocalizedMessage } from "./text.ts";

export const CONSUMER_MESSAGES = {
  consumers: { en: "Used by", ru: "Кто использует", zh: "使用方" },
  consumerProgram: { en: "Program", ru: "Программа", zh: "程序" },
  consumerInstance: { en: "Instance", ru: "Экземпляр", zh: "实例" },
  consumerError: { en: "Error", ru: "Ошибка", zh: "错误" },
  retryConsumers: { en: "Try again", ru: "Повторить", zh: "重试" },
  valueReachedAll: {
    en: "Every instance has this value: {done} of {count}",
    ru: "Это значение получили все экземпляры: {done} из {count}",
    zh: "所有实例均已使用此值：{done}/{count}",
  },
  valueOnItsWay: {
    en: "Waiting for the instances to get this value: {done} of {count} have it",
    ru: "Экземпляры получают это значение: {done} из {count}",
    zh: "正在等待各实例获取此值：{done}/{count}",
  },
  valueIsStuck: {
    en: "This value is stored, but has reached only {done} of {count}. {name} {instance} on {node} has failed: {reason}",
    ru: "Значение сохранено, но его получили только {done} из {count}. Сбой у {name} {instance} на {node}: {reason}",
    zh: "此值已保存，但仅到达 {done}/{count}。{node} 上的 {name} {instance} 失败：{reason}",
  },
  consumersIncomplete: {
    en: "Some agents may not have reported to the new leader yet",
    ru: "Возможно, ещё не все агенты отчитались новому лидеру",
    zh: "部分代理可能尚未向新的领导者报告",
  },
  "consumer-current": { en: "Current", ru: "Актуален", zh: "最新" },
  "consumer-lagging": { en: "Behind", ru: "Отстаёт", zh: "落后" },
  "consumer-waiting": { en: "Waiting for its turn", ru: "Ждёт очереди", zh: "等待轮次" },
  "consumer-starting": { en: "Starting", ru: "Запускается", zh: "启动中" },
  "consumer-trial": { en: "On trial", ru: "Испытывается", zh: "试运行中" },
  "consumer-failed": { en: "Failed", ru: "Сбой", zh: "失败" },
  "consumer-silent": { en: "No contact", ru: "Нет связи", zh: "失去联系" },
  "cause-rejected": {
    en: "The program has failed with the settings",
    ru: "Программа не работает с этими настройками",
    zh: "程序使用这些设置时失败",
  },
  "cause-invalid": {
    en: "It cannot use the stored data",
    ru: "Не может использовать сохранённые данные",
    zh: "无法使用已存储的数据",
  },
  "cause-check": { en: "Its check has failed", ru: "Проверка не прошла", zh: "其检查失败" },
  "cause-reload": {
    en: "Its command has failed",
    ru: "Команда завершилась ошибкой",
    zh: "其命令失败",
  },
  "cause-denied": {
    en: "Its token is denied, deleted or expired",
    ru: "Токену отказано в доступе, либо он удалён или истёк",
    zh: "其令牌被拒绝、已删除或已过期",
  },
  "cause-silent": { en: "It no longer reports", ru: "Больше не отчитывается", zh: "已不再报告" },
} as const satisfies Record<string, LocalizedMessage>;
