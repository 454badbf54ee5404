using System.Diagnostics;
using Akka.Actor;
using Kv.Load.Servers;

namespace Kv.Load.Beside;

/// <summary>Actors in the members' Akka cluster whose mailboxes never run empty. For a build with a .NET runtime.</summary>
/// <param name="folder">Gets their settings, and the file that turns them on.</param>
/// <param name="count">Number of actors in each member.</param>
internal sealed class BusyActors(string folder, int count) : SideWork
{
    private string Switch => Path.Combine(folder, "busy");

    /// <inheritdoc/>
    public override string[] Flags
    {
        get
        {
            var settings = Path.Combine(folder, "busy.conf");
            File.WriteAllText(settings, $$"""
                kv { akka.cluster = on, extension-dir = "{{AppContext.BaseDirectory}}", extensions = ["{{typeof(BusyExtension).FullName}}, Kv.Load"] }
                busy { switch = "{{Switch}}", count = {{count}} }
                """);
            return [$"--hocon={settings}"];
        }
    }

    /// <inheritdoc/>
    public override Task BeginAsync(Target server) => File.WriteAllTextAsync(Switch, "");

    /// <inheritdoc/>
    public override Task EndAsync()
    {
        File.Delete(Switch);
        return Task.CompletedTask;
    }
}

/// <summary>The extension that starts the actors of <see cref="BusyActors"/>, on the actor system's default dispatcher.</summary>
public sealed class BusyExtension : ReceiveActor
{
    /// <summary>Starts them.</summary>
    public BusyExtension()
    {
        var settings = Context.System.Settings.Config.GetConfig("busy");
        for (var i = 0; i < settings.GetInt("count"); i++)
        {
            Context.ActorOf(Props.Create(() => new Worker(settings.GetString("switch", "")))).Tell(true);
        }
    }

    private sealed class Worker : ReceiveActor, IWithTimers
    {
        private static readonly TimeSpan _message = TimeSpan.FromMilliseconds(1), _pause = TimeSpan.FromMilliseconds(50);

        public Worker(string path) => Receive<bool>(next =>
        {
            if (!File.Exists(path))
            {
                Timers!.StartSingleTimer(next, next, _pause);
                return;
            }

            for (var began = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(began) < _message;)
            {
                // It computes.
            }

            Self.Tell(next);
        });

        public ITimerScheduler Timers { get; set; } = null!;
    }
}
