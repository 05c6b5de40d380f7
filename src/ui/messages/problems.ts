import type { ProblemCode } from "../../model/index.ts";
import type { Condition } from "../../model/workload/index.ts";
import type { LocalizedMessage } from "./text.ts";

/** The titles of the overview's problems, by their code in the API. */
export const PROBLEM_MESSAGES = {
  "no-leader": { en: "No leader", ru: "Нет лидера", zh: "没有领导者" },
  "server-unhealthy": { en: "Server unhealthy", ru: "Сбой сервера", zh: "服务器异常" },
  "disk-low": { en: "Disk nearly full", ru: "Диск почти заполнен", zh: "磁盘即将用尽" },
  "store-full": { en: "Store quota reached", ru: "Квота хранилища исчерпана", zh: "存储配额已满" },
  "store-nearly-full": {
    en: "Store nearly full",
    ru: "Хранилище почти заполнено",
    zh: "存储即将用尽",
  },
  "node-down": { en: "Node down", ru: "Узел недоступен", zh: "节点宕机" },
  "node-draining": { en: "Node draining", ru: "Узел освобождается", zh: "节点排空中" },
  "engine-down": {
    en: "Docker Engine down",
    ru: "Docker Engine недоступен",
    zh: "Docker Engine 不可用",
  },
  "disk-pressure": {
    en: "Node short of disk space",
    ru: "На узле мало места",
    zh: "节点磁盘空间不足",
  },
  "receiver-failing": {
    en: "Notifications not delivered",
    ru: "Уведомления не доставляются",
    zh: "通知无法送达",
  },
  "backup-missed": { en: "Backup missed", ru: "Резервная копия не создана", zh: "备份未完成" },
  "check-failing": { en: "Health check failing", ru: "Проверка не проходит", zh: "健康检查失败" },
  unschedulable: { en: "Cannot be scheduled", ru: "Нет подходящего узла", zh: "无法调度" },
  "dependency-unmet": { en: "Waiting for dependency", ru: "Ожидает зависимость", zh: "等待依赖" },
  "image-pull-failed": { en: "Image pull failed", ru: "Образ не загружен", zh: "镜像拉取失败" },
  "out-of-memory": { en: "Out of memory", ru: "Не хватило памяти", zh: "内存不足" },
  "crash-loop": { en: "Crash loop", ru: "Постоянные сбои", zh: "反复崩溃" },
  "task-failed": { en: "Task failed", ru: "Сбой задачи", zh: "任务失败" },
  "task-unhealthy": { en: "Task unhealthy", ru: "Задача не в норме", zh: "任务异常" },
  "task-unready": { en: "Task not ready", ru: "Задача не готова", zh: "任务未就绪" },
  "replicas-missing": { en: "Replicas missing", ru: "Не хватает реплик", zh: "副本不足" },
  "update-paused": { en: "Update paused", ru: "Обновление приостановлено", zh: "更新已暂停" },
  "update-stalled": { en: "Update stalled", ru: "Обновление зависло", zh: "更新停滞" },
  "update-rolled-back": { en: "Update rolled back", ru: "Обновление отменено", zh: "更新已回滚" },
  "rollback-paused": { en: "Rollback paused", ru: "Откат приостановлен", zh: "回滚已暂停" },
  "job-failed": { en: "Job failed", ru: "Сбой задания", zh: "作业失败" },
  "backup-failing": { en: "Backups failing", ru: "Сбой резервного копирования", zh: "备份失败" },
  "port-closed": { en: "Port closed", ru: "Порт закрыт", zh: "端口未开放" },
  "route-broken": { en: "Route broken", ru: "Маршрут не работает", zh: "路由不可用" },
  "route-closed": { en: "Route closed", ru: "Маршрут закрыт", zh: "路由已关闭" },
  "route-conflict": { en: "Route conflict", ru: "Конфликт маршрутов", zh: "路由冲突" },
  "policy-unenforced": { en: "Policy not enforced", ru: "Политика не действует", zh: "策略未生效" },
  "certificate-invalid": {
    en: "No valid certificate",
    ru: "Нет действующего сертификата",
    zh: "没有有效证书",
  },
  "certificate-not-issued": {
    en: "Certificate not issued",
    ru: "Сертификат не выпущен",
    zh: "证书未签发",
  },
  "workload-invalid": { en: "Invalid workload", ru: "Ошибка в описании", zh: "工作负载无效" },
} as const satisfies Record<ProblemCode, LocalizedMessage>;

/** The states of services, tasks and nodes, and other words about problems. */
export const CONDITION_MESSAGES = {
  "condition-running": { en: "Running", ru: "Работает", zh: "运行中" },
  "condition-ready": { en: "Ready", ru: "Готов", zh: "就绪" },
  "condition-updating": { en: "Updating", ru: "Обновляется", zh: "更新中" },
  "condition-starting": { en: "Starting", ru: "Запускается", zh: "启动中" },
  "condition-restarting": { en: "Restarting", ru: "Перезапускается", zh: "重启中" },
  "condition-waiting": { en: "Waiting", ru: "Ожидает", zh: "等待中" },
  "condition-stopping": { en: "Stopping", ru: "Останавливается", zh: "停止中" },
  "condition-stopped": { en: "Stopped", ru: "Остановлено", zh: "已停止" },
  "condition-completed": { en: "Completed", ru: "Выполнено", zh: "已完成" },
  "condition-paused": { en: "Paused", ru: "Приостановлен", zh: "已暂停" },
  "condition-degraded": { en: "Degraded", ru: "Есть неполадки", zh: "已降级" },
  "condition-draining": { en: "Draining", ru: "Освобождается", zh: "排空中" },
  "condition-unready": { en: "Unready", ru: "Не готова", zh: "未就绪" },
  "condition-unreachable": { en: "Unreachable", ru: "Недоступна", zh: "无法访问" },
  "condition-unschedulable": { en: "Unschedulable", ru: "Нет узла", zh: "无法调度" },
  "condition-failing": { en: "Failing", ru: "Не работает", zh: "故障" },
  "condition-failed": { en: "Failed", ru: "Сбой", zh: "失败" },
  "condition-down": { en: "Down", ru: "Недоступен", zh: "已宕机" },
  recovered: { en: "recovered", ru: "уже работает", zh: "已恢复" },
  viewIsPartial: {
    en: "You may not see the whole cluster, so problems may be hidden.",
    ru: "Вам виден не весь кластер, поэтому проблемы могут быть скрыты.",
    zh: "您无权查看整个集群，因此可能有问题未显示。",
  },
  hiddenByAcls: { en: "Hidden by ACLs", ru: "Скрыто правами доступа", zh: "已被 ACL 隐藏" },
  nodeIsDown: {
    en: "This node is down and gets no tasks.",
    ru: "Узел недоступен и не получает задач.",
    zh: "此节点已宕机，不会获得任务。",
  },
  needsAttention: { en: "Needs attention", ru: "Требуют внимания", zh: "需要关注" },
  notRunningNow: { en: "Starting or ended", ru: "Запускаются или завершены", zh: "启动中或已结束" },
  memberStopped: { en: "was stopped", ru: "остановлен", zh: "已停止" },
} as const satisfies Record<`condition-${Condition}`, LocalizedMessage> &
  Record<string, LocalizedMessage>;
