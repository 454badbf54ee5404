using Kv.Gateway.Protos.Kvactorspb;

namespace Kv.Gateway.Diagnosis;

/// <summary>Reports the errors that this member keeps giving to clients, and the warning that it keeps logging.</summary>
internal static class RepeatMeter
{
    private const int MaxErrors = 5;

    public static void AddTo(HealthFigures health, ProtocolContext context)
    {
        foreach (var (text, count, duration, (method, client)) in context.ClientErrors.Calls.List().Take(MaxErrors))
        {
            var last = client is null ? method : $"{method} from {client}";
            health.ClientErrors.Add(new RepeatFigures { Text = text, Count = count, Seconds = duration.TotalSeconds, Last = last });
        }

        if (context.Warnings?.Repeated.List() is [var warning, ..])
        {
            var line = UrlSecrets.Remove(warning.Details);
            health.RepeatedWarning = new RepeatFigures { Count = warning.Count, Seconds = warning.Duration.TotalSeconds, Last = line };
        }

        var current = context.Node().PublishedState.Current.Kv.CurrentRevision;
        if (context.Node().Status.Raft.HasLeader && context.ClientErrors.FindFutureWatch(current) is { } watch)
        {
            health.FutureWatch = $"{watch.Client} watches from revision {watch.Revision}, and the store is at {current}";
        }
    }
}
