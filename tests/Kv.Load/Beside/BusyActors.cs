using System.Diagnostics;
using System.Globalization;
using Akka.Actor;
using Kv.Actors.Settings;
using Kv.Load.Servers;

namespace Kv.Load.Beside;

/// <summary>Actors in the members' Akka cluster whose mailboxes are never empty. Requires a build with a .NET runtime.</summary>
/// <param name="folder">The folder for their settings, the file that turns them on, and their message counts.</param>
/// <param name="count">Number of actors in each member.</param>
/// <param name="message">CPU time that an actor spends on each message.</param>
internal sealed class BusyActors(string folder, int count, TimeSpan message) : SideWork
{
    private string Switch => Path.Combine(folder, "busy");

    /// <inheritdoc/>
    public override string[] Flags
    {
        get
        {
            var settings = Path.Combine(folder, "busy.conf");
            File.WriteAllText(settings, $$"""
                kv { akka.cluster = on, extension-dir = {{HoconText.Quote(AppContext.BaseDirectory)}} }
                kv.extensions = ["{{typeof(BusyExtension).FullName}}, Kv.Load"]
                busy { switch = "{{Switch}}", count = {{count}}, message-ticks = {{message.Ticks}} }
                """);
            return [$"--hocon={settings}"];
        }
    }

    /// <inheritdoc/>
    public override long? Messages =>
        Directory.EnumerateFiles(folder, "busy-*").Sum(static file => File.ReadLines(file).Sum(static line => long.Parse(line, CultureInfo.InvariantCulture)));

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
    /// <summary>Starts the actors.</summary>
    public BusyExtension()
    {
        var settings = Context.System.Settings.Config.GetConfig("busy");
        for (var i = 0; i < settings.GetInt("count"); i++)
        {
            Context.ActorOf(Props.Create(() => new Worker(settings.GetString("switch", ""), new TimeSpan(settings.GetLong("message-ticks", 0))))).Tell(true);
        }
    }

    private sealed class Worker : ReceiveActor, IWithTimers
    {
        private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(50);

        private long _handled;

        public Worker(string path, TimeSpan message) => Receive<bool>(next =>
        {
            if (!File.Exists(path))
            {
                if (_handled > 0)
                {
                    File.AppendAllText($"{path}-{Environment.ProcessId}-{Self.Path.Uid}", FormattableString.Invariant($"{_handled}\n"));
                    _handled = 0;
                }

                Timers!.StartSingleTimer(next, next, _pause);
                return;
            }

            for (var began = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(began) < message;)
            {
                // Busy loop.
            }

            _handled++;
            Self.Tell(next);
        });

        public ITimerScheduler Timers { get; set; } = null!;
    }
}
