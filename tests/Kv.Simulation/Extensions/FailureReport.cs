using System.Globalization;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Kv.Actors.Consumers;
using Kv.Actors.Extensions;
using Kv.Actors.Model;

namespace Kv.Simulation.Extensions;

/// <summary>Writes the message of a failed scenario: the extension's first own error, the unmet expectation, the keys and the history.</summary>
internal sealed class FailureReport : IDisposable
{
    private const int TraceLines = 60;
    private const int StackLines = 6;

    private const string ClusterAdvice = "Simulated members form no Akka cluster. "
        + "Test sharding, singletons and publish/subscribe with KvTestCluster from the package Kv.Client.Testing.";

    private const string GapAdvice = "The scenario compacts changes before they are read. If the consumer should stop then, set Compacts = false.";

    private static readonly string[] _expectedWarnings = ["reads changes too slowly", "lists its range again", "and keeps trying"];

    private readonly StringWriter _events = new(CultureInfo.InvariantCulture);
    private string? _cause;

    /// <summary>Creates an empty report.</summary>
    public FailureReport() => Trace = new Trace(_events);

    /// <summary>Receives the notable events.</summary>
    public Trace Trace { get; }

    /// <summary>Records a member's log event as the cause, if it is the extension's first error that the injected faults do not explain.</summary>
    public void Add(LogEvent logged)
    {
        if (_cause is not null || logged is not (Error or Warning) || !logged.LogSource.Contains("/extensions", StringComparison.Ordinal))
        {
            return;
        }

        if (logged.Cause is null)
        {
            var message = $"{logged.Message}";
            _cause = _expectedWarnings.Any(part => message.Contains(part, StringComparison.Ordinal)) ? null : message;
        }
        else if (!Chain(logged.Cause).Any(IsCausedByFaults))
        {
            var root = logged.Cause.GetBaseException();
            var stack = (root.StackTrace ?? "").Split('\n').Take(StackLines);
            var advice = root switch
            {
                ConsumerException { IsGap: true } => [GapAdvice],
                _ when NeedsCluster(root) => [ClusterAdvice],
                _ => Array.Empty<string>(),
            };
            _cause = string.Join('\n', [$"{root.GetType().Name}: {root.Message}", .. advice, .. stack, $"Logged as: {logged.Message}"]);
        }
    }

    /// <summary>Forgets the extension's error, because the run's own failure explains more.</summary>
    public void DiscardCause() => _cause = null;

    /// <summary>Returns the whole message.</summary>
    /// <param name="violation">The expectation that the run did not meet.</param>
    /// <param name="history">If the extension has never written, the members' log follows it.</param>
    public string Describe(string violation, ExtensionHistory history)
    {
        var cause = _cause is null ? "" : $"{_cause}\n\n";
        var lastEvents = string.Join('\n', _events.ToString().Split('\n').TakeLast(TraceLines));
        var log = history.HasWrites ? "" : $"\n\nThe extension has written nothing. The last events:\n{lastEvents}";
        return $"{cause}{violation}\n\n{history.FinalKeys}\n\nThe faults, restarts and writes:\n{history}{log}";
    }

    /// <inheritdoc/>
    public void Dispose() => _events.Dispose();

    private static IEnumerable<Exception> Chain(Exception? failure)
    {
        for (; failure is not null; failure = failure.InnerException)
        {
            yield return failure;
        }
    }

    /// <summary>Whether every extension sees this failure while members crash or have no leader.</summary>
    private static bool IsCausedByFaults(Exception failure) => failure
        is KvException { Error: not (KvError.TooManyOps or KvError.DuplicateKey or KvError.EmptyKey or KvError.RequestTooLarge) }
        or TimeoutException or AskTimeoutException or OperationCanceledException or IOException;

    private static bool NeedsCluster(Exception failure) =>
        failure is ConfigurationException && failure.StackTrace?.Contains("Akka.Cluster", StringComparison.Ordinal) == true;
}
