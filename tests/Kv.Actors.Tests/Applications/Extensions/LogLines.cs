using System.Threading.Channels;
using Akka.Actor;
using Akka.Event;
using Kv.Testing;

namespace Kv.Actors.Tests.Extensions;

/// <summary>Collects the warnings and errors that an actor system logs from now on.</summary>
internal sealed class LogLines
{
    /// <summary>Makes the system publish them without printing them.</summary>
    public const string Hocon = "\nakka { loglevel = WARNING, loggers = [], stdout-loglevel = OFF }";

    private readonly Channel<string> _lines = Channel.CreateUnbounded<string>();

    public LogLines(ActorSystem system)
    {
        var lines = _lines.Writer;
        var collector = system.ActorOf(Props.Create(() => new Collector(lines)));
        system.EventStream.Subscribe(collector, typeof(Warning));
        system.EventStream.Subscribe(collector, typeof(Error));
    }

    /// <summary>Waits for a line with a prefix.</summary>
    public async Task HasAsync(string start)
    {
        using var patience = new CancellationTokenSource(PatientTestKit.Patience);
        while (!(await _lines.Reader.ReadAsync(patience.Token)).StartsWith(start, StringComparison.Ordinal))
        {
        }
    }

    private sealed class Collector : ReceiveActor
    {
        public Collector(ChannelWriter<string> lines) => Receive<LogEvent>(line => lines.TryWrite(line.Message.ToString()!));
    }
}
