namespace Kv.Actors.Consumers;

/// <summary>Reads the changes of a run, each with the position after it. It holds one page at a time.</summary>
/// <remarks>
/// A listing reads the current keys, and leaves out those that have changed since it began. Their changes follow it, so it needs no old revision.
/// <code>
///   element                   position after it
///   Reset, at revision 7      next 8, list from the start of the range
///   Listed a, Listed b        next 8, list after a;  next 8, list after b
///   Put b, Delete a           next 9, handled 1;  next 10                      one transaction, at revision 9
/// </code>
/// </remarks>
internal sealed class ConsumerReader(ConsumerRun run, ConsumerPosition position)
{
    private static readonly TimeSpan _drainInterval = TimeSpan.FromMilliseconds(50);

    private readonly ConsumerDefinition _definition = run.Definition;
    private ConsumerPosition _position = position;
    private long _quietUpTo;

    /// <summary>The <see cref="ConsumerPosition.ListFrom"/> of a listing whose reset is not handled yet. No key is empty.</summary>
    public static byte[] BeforeReset => [];

    /// <summary>A revision before which the run has got every change; 0 if none is known.</summary>
    public long QuietUpTo => Volatile.Read(ref _quietUpTo);

    /// <inheritdoc cref="ConsumerRun.ReadAsync"/>
    public async IAsyncEnumerable<ConsumedChange[]> ReadAsync()
    {
        while (true)
        {
            await foreach (var page in _position.ListFrom is null ? FollowAsync() : ListAsync())
            {
                foreach (var part in page.Chunk(IConsumerStore.MaxChanges))
                {
                    yield return part;
                }
            }
        }
    }

    private static bool IsVisible(KeyChange change) => !change.Key.Span.StartsWith(ConsumerKeys.Prefix);

    private async IAsyncEnumerable<ConsumedChange[]> ListAsync()
    {
        var range = _definition.Range;
        if (_position.ListFrom is [])
        {
            yield return [Add(new KeyChange(ChangeKind.Reset, default, default, _position.Next - 1), _position with { ListFrom = range.Start })];
        }

        // A range of one key has no end, so nothing is left of it after that key.
        var hasMore = range.End.Length > 0 || _position.ListFrom.AsSpan().SequenceEqual(range.Start);
        while (hasMore)
        {
            var rest = range with { Start = _position.ListFrom! };
            var page = await _definition.RepeatAsync(() => _definition.Store.ListAsync(rest, run.Ended), run.Ended);
            var listed = new List<ConsumedChange>(page.Entries.Length);
            foreach (var entry in page.Entries)
            {
                _position = _position with { ListFrom = [.. entry.Key.Span, 0] };
                if (entry.Revision < _position.Next && IsVisible(entry))
                {
                    listed.Add(run.Add(entry, _position));
                }
            }

            hasMore = page.HasMore;
            yield return [.. listed];
        }

        _position = new ConsumerPosition(_position.Next);
    }

    private async IAsyncEnumerable<ConsumedChange[]> FollowAsync()
    {
        var (first, skipped) = (_position.Next, _position.Handled);
        var (revision, count) = (0L, 0);
        await foreach (var page in _definition.Store.FollowAsync(_definition.Range, first, run.Ended))
        {
            var items = Array.FindAll(page.Items, IsVisible);
            var changes = new List<ConsumedChange>(items.Length);
            for (var i = 0; i < items.Length; i++)
            {
                count = items[i].Revision == revision ? count + 1 : 1;
                revision = items[i].Revision;
                var following = i + 1 < items.Length ? items[i + 1].Revision : page.Next;
                if (revision != first || count > skipped)
                {
                    changes.Add(Add(items[i], following > revision ? new ConsumerPosition(revision + 1) : new ConsumerPosition(revision, count)));
                }
            }

            if (page.Next > _position.Next)
            {
                _position = new ConsumerPosition(page.Next);
            }

            Volatile.Write(ref _quietUpTo, _position.Handled == 0 ? _position.Next : 0);
            yield return [.. changes];
        }

        await PassGapAsync();
    }

    private ConsumedChange Add(KeyChange change, ConsumerPosition after)
    {
        _position = after;
        return run.Add(change, after);
    }

    /// <summary>Skips history that is gone if it had no change of the range. Otherwise it lists the range, or stops.</summary>
    private async Task PassGapAsync()
    {
        var (found, revision) = await run.GetAsync(_definition.Keys.Quiet);
        var missing = _position.Next;
        if (QuietRevisions.TryDecode(found[0], run.CreatedAt)?.Skip(missing) is { } next && next > missing)
        {
            _position = new ConsumerPosition(next);
            return;
        }

        Volatile.Write(ref _quietUpTo, 0);
        while (run.HasUncommitted)                             // the changes before the gap cannot be read again
        {
            await _definition.Store.PauseAsync(_drainInterval, run.Ended);
        }

        await run.EndIfRestoredAsync(missing);
        var cause = $"the history from revision {missing} on was compacted before it was read, or the store was restored";
        if (!_definition.ListAfterGap)
        {
            run.Missed(missing);
            var advice = $"To continue with the current keys, set ListAfterGap. {_definition.Advice}";
            throw new ConsumerException($"{_definition.Subject} has stopped, because it may have missed changes: {cause}. {advice}") { IsGap = true };
        }

        _definition.Warn($"{_definition.Subject} lists its range again: {cause}.");
        _position = new ConsumerPosition(revision + 1, ListFrom: BeforeReset);
    }
}
