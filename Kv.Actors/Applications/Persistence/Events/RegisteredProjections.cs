namespace Kv.Actors.Events;

/// <summary>A projection as the journal sees it.</summary>
/// <param name="Registration">Its registration. A projection of release 0.3.0 has only its offset.</param>
/// <param name="Offset">The offset of its newest version.</param>
internal sealed record RegisteredProjection(string Name, EventStoreEntry Registration, ProjectionOffset Offset, bool HasOwner)
{
    /// <summary>Whether it has yet to handle an event that was stored at a revision.</summary>
    public bool Needs(long revision, IReadOnlyList<string> tags) => revision >= Offset.NextRevision && (Offset.Tag is null || tags.Contains(Offset.Tag));
}

/// <summary>The projections of an application, as of one revision.</summary>
/// <param name="Epoch">The revision of <see cref="EventKeys.ProjectionEpoch"/>. While it is unchanged, no projection needs more events than these.</param>
internal sealed record RegisteredProjections(List<RegisteredProjection> All, long Epoch)
{
    public static async Task<RegisteredProjections> ReadAsync(IEventStore store, EventKeys keys, CancellationToken cancel)
    {
        var page = await store.ReadAsync(new EventStoreQuery(keys.ProjectionRoot, EventKeys.After(keys.ProjectionRoot)), cancel).ConfigureAwait(false);
        var entries = page.Entries.ToDictionary(static entry => Convert.ToBase64String(entry.Key.Span));
        var all = new List<RegisteredProjection>();
        foreach (var name in page.Entries.Select(entry => keys.RegisteredName(entry.Key.Span)).OfType<string>().Distinct())
        {
            var stored = Find(keys.OffsetOf(name));
            var registration = Find(keys.RegistrationOf(name)) ?? stored!.Value;
            var start = ProjectionOffset.TryDecode(registration) ?? new ProjectionOffset(1, null, 0);
            var offset = ProjectionOffset.TryDecode(stored);
            var newest = offset?.Version >= start.Version ? offset : start;
            all.Add(new RegisteredProjection(name, registration, newest, Find(keys.OwnerOf(name)) is not null));
        }

        return new RegisteredProjections(all, Find(keys.ProjectionEpoch)?.ModRevision ?? 0);

        EventStoreEntry? Find(byte[] key) => entries.TryGetValue(Convert.ToBase64String(key), out var found) ? found : null;
    }
}
