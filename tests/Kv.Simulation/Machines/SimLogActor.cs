using Akka.Actor;
using Akka.Event;

namespace Kv.Simulation.Machines;

/// <summary>Writes a node's log to the trace. It runs in the turn that logs, so that lines are in order.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SimLogActor : ReceiveActor
{
    /// <summary>Starts the logger beside a node's actors. It receives everything that the system's log level allows.</summary>
    /// <remarks>Not registered as a system logger: the system would wait for its reply in real time, on the only thread that could send it.</remarks>
    internal static void Attach(ExtendedActorSystem system)
    {
        var log = system.SystemActorOf(Props.Create(static () => new SimLogActor()).WithDispatcher("akka.test.calling-thread-dispatcher"), "sim-log");
        system.EventStream.Subscribe(log, typeof(LogEvent));
    }

    /// <summary>Started by <see cref="Attach"/>.</summary>
    public SimLogActor()
    {
        var config = Context.System.Settings.Config.GetString("akka.scheduler.process");
        var process = SimProcess.Of(config);
        var machine = process.Machine;
        Receive<LogEvent>(log =>
        {
            if (log.LogLevel() == LogLevel.ErrorLevel)
            {
                process.Error ??= log.Message.ToString();
                machine.World.HasToldOfLoss |= Checkers.Refusal.TellsOfLoss(log.Message.ToString()!);
            }

            if (log.LogLevel() == LogLevel.DebugLevel)
            {
                return;                                        // Akka writes these at any level, and they would drown out everything else
            }

            machine.World.Logged?.Invoke(machine, log);
            machine.World.Trace?.Write($"n{machine.Number} {log.LogLevel().ToString()[..4].ToUpperInvariant()} {log.Message}");
        });
    }
}
