using Akka.Dispatch;

namespace Kv.Actors.Extensions;

/// <summary>Runs tasks, and the code after their awaits, on a dispatcher.</summary>
internal sealed class DispatcherScheduler(MessageDispatcher dispatcher) : TaskScheduler
{
    protected override void QueueTask(Task task)
    {
        try
        {
            dispatcher.Schedule(() => TryExecuteTask(task));
        }
        catch (RejectedExecutionException)
        {
            TryExecuteTask(task);                              // the actor system has ended, so the task only has to notice that
        }
    }

    protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => false;

    protected override IEnumerable<Task>? GetScheduledTasks() => null;
}
