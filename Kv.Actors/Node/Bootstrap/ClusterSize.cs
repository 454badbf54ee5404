using Akka.Event;
using Kv.Actors.Membership;
using Kv.Actors.Settings;

namespace Kv.Actors.Bootstrap;

/// <summary>Provides the desired members: the number in the settings, or the pods of a StatefulSet, which is read on demand. Thread-safe.</summary>
internal sealed class ClusterSize
{
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(3);

    private readonly SizeSetting _setting;
    private readonly HostServices _host;
    private readonly ILoggingAdapter _log;
    private volatile Reading? _last;
    private volatile string? _failure;

    /// <summary>Checks the setting without reading the StatefulSet.</summary>
    /// <exception cref="InvalidDataException">The settings name a StatefulSet, and this program cannot read any.</exception>
    public ClusterSize(SizeSetting setting, HostServices host, ILoggingAdapter log)
    {
        _setting = setting;
        _host = host;
        _log = log;
        if (HasNames && host.ReadStatefulSet is null)
        {
            throw new InvalidDataException($"A setting cannot be used: kv.cluster.size is {setting}, and this program does not read StatefulSets");
        }
    }

    /// <summary>Whether the members are a StatefulSet's pods.</summary>
    public bool HasNames => _setting.StatefulSet is { Length: > 0 };

    /// <summary>Returns the desired members; null if no size is set, or if the StatefulSet cannot be read, which is logged.</summary>
    /// <param name="maxAge">Maximum age of a cached answer.</param>
    public async Task<WantedMembers?> ReadAsync(TimeSpan maxAge)
    {
        if (!HasNames)
        {
            return _setting.IsGiven ? new WantedMembers(_setting.Members) : null;
        }

        if (_last is { } last && _host.Clock.GetElapsedTime(last.At) < maxAge)
        {
            return last.Wanted;
        }

        using var late = new CancellationTokenSource(_timeout, _host.Clock);
        try
        {
            var wanted = await _host.ReadStatefulSet!(_setting.StatefulSet, late.Token).ConfigureAwait(false);
            _last = new Reading(wanted, _host.Clock.GetTimestamp());
            _failure = null;
            return wanted;
        }
        catch (Exception failure) when (failure is IOException or OperationCanceledException)
        {
            var why = failure is OperationCanceledException ? $"no answer within {_timeout.TotalSeconds:0} s" : failure.Message;
            if (why != _failure)
            {
                _log.Warning("{0} cannot be read, so no member joins, leaves or bootstraps a cluster for now: {1}", _setting, why);
                _failure = why;
            }

            return null;
        }
    }

    private sealed record Reading(WantedMembers Wanted, long At);
}
