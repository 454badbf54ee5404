using System.Text;
using Akka.Event;
using Kv.Actors.Events;

namespace Kv.Client.Akka;

/// <summary>Records the events that a run skips. They are written before the offset passes them, so no crash leaves a skip unrecorded.</summary>
internal sealed class SkippedEvents(ProjectionDefinition projection, ProjectionProgress progress, ProjectionWriter writer)
{
    private const int EventsAtOnce = 50;
    private const int MaxReasonLength = 300;

    private readonly List<KvProjectionFailure> _pending = [];

    public void Add(List<KvProjectionFailure> failures) => _pending.AddRange(failures);

    public async Task FlushAsync(CancellationToken cancel)
    {
        var name = projection.Options.Name;
        foreach (var some in _pending.Chunk(EventsAtOnce))
        {
            var write = new EventStoreWrite();
            foreach (var failure in some)
            {
                write.Puts.Add((projection.Journal.Keys.Skipped(name, failure.PersistenceId, failure.SequenceNr), Encoding.UTF8.GetBytes(ReasonOf(failure))));
            }

            await writer.CommitAsync(write, cancel).ConfigureAwait(false);
        }

        if (_pending is [var first, ..])
        {
            progress.Skipped(_pending.Count);
            projection.Log.Warning(
                "The projection {0} skips {1} events, and records them under {2}. The first has failed with: {3}",
                name, _pending.Count, Encoding.UTF8.GetString(projection.Keys.Skipped), ReasonOf(first));
            _pending.Clear();
        }
    }

    private static string ReasonOf(KvProjectionFailure failure)
    {
        var reason = $"{failure.Exception.GetType().Name}: {failure.Exception.Message}".ReplaceLineEndings(" ");
        return reason[..Math.Min(reason.Length, MaxReasonLength)];
    }
}
