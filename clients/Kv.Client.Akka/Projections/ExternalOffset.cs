using System.Globalization;
using Kv.Actors.Events;

namespace Kv.Client.Akka;

/// <summary>The offset in an application's database: <c>VERSION:POSITION:TIMESTAMP</c>, or empty before the first event.</summary>
/// <param name="Version">Keeps a paused process of an older version from continuing a rebuilt model.</param>
/// <param name="Timestamp">That of the last event. After a restore, another event may have its position.</param>
internal readonly record struct ExternalOffset(long Version, long Position, long Timestamp)
{
    public static ExternalOffset After(StoredEvent one, int version) => new(version, one.HandledOffset, one.Record.Timestamp);

    /// <summary>Calls <see cref="KvProjectionOptions.LoadOffset"/>.</summary>
    /// <exception cref="InvalidDataException">Its result is no offset.</exception>
    public static async Task<ExternalOffset> LoadAsync(ProjectionDefinition projection, CancellationToken cancel)
    {
        var context = new KvProjectionContext(model: null, projection.Services, cancel);
        var text = await projection.Options.LoadOffset!(context).ConfigureAwait(false);
        if (string.IsNullOrWhiteSpace(text))
        {
            return default;
        }

        var numbers = Array.ConvertAll(text.Split(':'), static part => long.TryParse(part, CultureInfo.InvariantCulture, out var number) ? number : -1);
        return numbers is [> 0 and var version, > 0 and var position, >= 0 and var timestamp]
            ? new ExternalOffset(version, position, timestamp)
            : throw new InvalidDataException($"LoadOffset has returned \"{text}\", which is neither empty nor the Offset of a batch.");
    }

    public override string ToString() => this == default ? "" : FormattableString.Invariant($"{Version}:{Position}:{Timestamp}");
}
