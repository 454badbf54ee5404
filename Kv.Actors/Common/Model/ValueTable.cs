namespace Kv.Actors.Model;

/// <summary>Knows where the values of packed versions are. All objects for such a version ask it, so they all find a value that has moved.</summary>
internal abstract class ValueTable
{
    /// <inheritdoc cref="KeyVersion.Place"/>
    internal abstract (object Holder, long Offset) PlaceOf(int index);

    /// <inheritdoc cref="KeyVersion.MoveValue"/>
    internal abstract void MoveValue(int index, in ValuePlace to);
}
